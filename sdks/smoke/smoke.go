// Tries a client of OpenAPI Generator: smoke <url of a gateway> <token>.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"

	holdfast "github.com/holdfast/sdk"
)

func check(ok bool, what ...any) {
	if !ok {
		fmt.Fprintln(os.Stderr, what...)
		os.Exit(1)
	}
}

func main() {
	configuration := holdfast.NewConfiguration()
	configuration.Servers = holdfast.ServerConfigurations{{URL: os.Args[1]}}
	client := holdfast.NewAPIClient(configuration)
	ctx := context.WithValue(context.Background(), holdfast.ContextAccessToken, os.Args[2])

	file, err := os.CreateTemp("", "holdfast-smoke-")
	check(err == nil, err)
	defer os.Remove(file.Name())
	_, err = file.Write([]byte{0, 255})
	check(err == nil, err)

	keys := []string{"go/..", "go/100%", "go/a b", "go/a/b", "go/ü?#"}
	tag := ""
	for _, key := range keys {
		_, err = file.Seek(0, io.SeekStart)
		check(err == nil, err)
		written, answer, err := client.KeysAPI.PutKey(ctx, "default", key).Body(file).Execute()
		check(err == nil && written.Revision > 1<<31, key, written, err)
		tag = answer.Header.Get("ETag")
	}

	delta := int64(1) << 40
	request := holdfast.IncrementKeyRequest{Delta: &delta}
	counted, _, err := client.KeysAPI.IncrementKey(ctx, "default", "go/z").IncrementKeyRequest(request).Execute()
	check(err == nil && counted.Value == delta, counted, err)

	page, _, err := client.ScansAPI.ListKeys(ctx, "default").Prefix("go/").KeysOnly(true).Execute()
	check(err == nil && page.Count == 6, page, err)
	for i, key := range append(keys[:4:4], "go/z", keys[4]) {
		check(*page.Rows[i].Key == key, *page.Rows[i].Key, key)
	}

	_, _, err = client.KeysAPI.DeleteKey(ctx, "default", keys[4]).IfMatch(tag).Execute()
	check(err == nil, err)
	_, answer, err := client.KeysAPI.DeleteKey(ctx, "default", keys[3]).IfMatch("\"1\"").Execute()
	check(err != nil && answer.StatusCode == 412, answer, err)
	problem := holdfast.Problem{}
	check(json.Unmarshal(err.(*holdfast.GenericOpenAPIError).Body(), &problem) == nil, err)
	check(problem.Code == "HF_PRECONDITION_FAILED", problem)
}
