// A transfer with the SDK for Go, which is repeated with its token, and one that is cancelled.
package main

import (
	"context"
	"errors"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
)

type item = map[string]types.AttributeValue

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	client := dynamodb.NewFromConfig(must(config.LoadDefaultConfig(ctx)))
	table := aws.String("accounts")
	key := func(id string) item { return item{"id": &types.AttributeValueMemberS{Value: id}} }
	must(client.CreateTable(ctx, &dynamodb.CreateTableInput{
		TableName:            table,
		BillingMode:          types.BillingModePayPerRequest,
		KeySchema:            []types.KeySchemaElement{{AttributeName: aws.String("id"), KeyType: types.KeyTypeHash}},
		AttributeDefinitions: []types.AttributeDefinition{{AttributeName: aws.String("id"), AttributeType: types.ScalarAttributeTypeS}},
	}))
	must(dynamodb.NewTableExistsWaiter(client).WaitForOutput(ctx, &dynamodb.DescribeTableInput{TableName: table}, 10*time.Second))
	ada := key("ada")
	ada["balance"] = &types.AttributeValueMemberN{Value: "100"}
	must(client.PutItem(ctx, &dynamodb.PutItemInput{TableName: table, Item: ada}))

	transfer := func(token string) error {
		values := item{":n": &types.AttributeValueMemberN{Value: "60"}, ":note": &types.AttributeValueMemberS{Value: "rent"}}
		_, err := client.TransactWriteItems(ctx, &dynamodb.TransactWriteItemsInput{
			ClientRequestToken: aws.String(token),
			TransactItems: []types.TransactWriteItem{
				{Update: &types.Update{TableName: table, Key: key("bob"), ExpressionAttributeValues: values,
					UpdateExpression: aws.String("ADD balance :n SET note = :note")}},
				{Update: &types.Update{TableName: table, Key: key("ada"), ExpressionAttributeValues: values,
					UpdateExpression: aws.String("SET balance = balance - :n, note = :note"), ConditionExpression: aws.String("balance >= :n")}},
			},
		})
		return err
	}
	for range 5 {
		must(0, transfer("first"))
	}
	var cancelled *types.TransactionCanceledException
	if !errors.As(transfer("second"), &cancelled) || *cancelled.CancellationReasons[1].Code != "ConditionalCheckFailed" {
		panic("the second transfer was not cancelled for its balance")
	}
	bob := must(client.GetItem(ctx, &dynamodb.GetItemInput{TableName: table, Key: key("bob")})).Item
	if bob["balance"].(*types.AttributeValueMemberN).Value != "60" {
		panic("the transfer was not applied once")
	}
}
