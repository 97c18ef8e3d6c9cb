#!/usr/bin/env bash
# An enum value that takes the name of the generated client.
#
# oapi-codegen 2.9.0 names the Go constant of an enum value after the value alone, unless another enum has the same value.
# For the value `client`, as in a schema for the kind of a peer, that is `Client`, which is also the name of the type that
# it generates for the client. The generator ends without a warning, and the compiler reports "Client redeclared in this
# block". The option `compatibility.always-prefix-enum-values` avoids it.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
cat >api.json <<'DOCUMENT'
{
  "openapi": "3.0.3",
  "info": { "title": "Peers", "version": "1" },
  "paths": {
    "/peer": {
      "get": {
        "operationId": "getPeer",
        "responses": {
          "200": {
            "description": "The kind of the peer.",
            "content": { "application/json": { "schema": { "$ref": "#/components/schemas/Kind" } } }
          }
        }
      }
    }
  },
  "components": { "schemas": { "Kind": { "type": "string", "enum": ["node", "client"] } } }
}
DOCUMENT
GOBIN=$folder go install github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen@v2.9.0 2>/dev/null
go mod init example.com/peers 2>/dev/null
go get github.com/oapi-codegen/runtime@v1.9.1 2>/dev/null
printf 'package: peers\noutput: client.go\ngenerate: { models: true, client: true }\n' >config.yaml

./oapi-codegen -config config.yaml api.json 2>&1 | tee generator.txt
test ! -s generator.txt
if go build ./... 2>compiler.txt; then exit 1; fi
grep 'Client redeclared in this block' compiler.txt

echo 'compatibility: { always-prefix-enum-values: true }' >>config.yaml
./oapi-codegen -config config.yaml api.json
go build ./...
echo 'with prefixes, it compiles'
