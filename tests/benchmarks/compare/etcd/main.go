// Command etcd is etcd's server, with the same main function as its released program. Debian and
// conda-forge have only old releases. The module is separate, so that it has etcd's dependencies.
package main

import (
	"os"

	"go.etcd.io/etcd/server/v3/etcdmain"
)

func main() {
	etcdmain.Main(os.Args)
}
