module roster

go 1.27
