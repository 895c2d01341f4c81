module roster

go 1.19
