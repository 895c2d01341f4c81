module roster.test/clients/program

go 1.27
