//go:build unix

// Openapi prints the OpenAPI document, from which .ci/node generates the types
// of the Node client.
package main

import (
	"log"
	"os"

	"example.com/holdfast/web/internal/api"
)

func main() {
	if _, err := os.Stdout.Write(api.Description()); err != nil {
		log.Fatal(err)
	}
}
