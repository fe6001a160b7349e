// A real S3 server that keeps objects in a directory: Versity's gateway, without what its own program can do besides, which takes
// longer to compile than the rest.
package main

import (
	"context"
	"flag"
	"log"
	"os"

	"github.com/versity/versitygw/backend/meta"
	"github.com/versity/versitygw/backend/posix"
	"github.com/versity/versitygw/embedgw"
)

func main() {
	config := embedgw.Config{
		RootUserAccess:    os.Getenv("ACCESS_KEY"),
		RootUserSecret:    os.Getenv("SECRET_KEY"),
		MaxConnections:    1000,
		MaxRequests:       1000,
		MultipartMaxParts: 10000,
		Quiet:             true,
	}
	address := flag.String("address", "", "host and port")
	buckets := flag.String("buckets", "", "a directory that has one for each bucket")
	attributes := flag.String("attributes", "", "a directory for what is known of objects")
	flag.StringVar(&config.Region, "region", "", "which requests must name")
	flag.StringVar(&config.VirtualDomain, "domain", "", "buckets are hosts below it, too")
	flag.StringVar(&config.CertFile, "certificate", "", "of the server, in PEM: it speaks TLS")
	flag.StringVar(&config.KeyFile, "key", "", "of the certificate")
	flag.Parse()
	config.Ports = []string{*address}

	storer, err := meta.NewSideCar(*attributes)
	if err != nil {
		log.Fatal(err)
	}
	backend, err := posix.New(*buckets, storer, posix.PosixOpts{SideCarDir: *attributes, Concurrency: 100})
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(embedgw.RunVersityGW(context.Background(), backend, &config))
}
