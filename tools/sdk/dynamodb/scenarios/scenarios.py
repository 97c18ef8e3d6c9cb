"""Applications of boto3, PynamoDB and Celery. None of them knows that it talks to Holdfast."""

import os
import sys
from decimal import Decimal


def run_boto3():
    """An order history with the resource API, a batch writer, a waiter, a paginator and a stream."""
    import boto3
    from boto3.dynamodb.conditions import Attr, Key

    dynamo = boto3.resource("dynamodb")
    table = dynamo.create_table(
        TableName="orders",
        KeySchema=[{"AttributeName": "user", "KeyType": "HASH"}, {"AttributeName": "n", "KeyType": "RANGE"}],
        AttributeDefinitions=[{"AttributeName": "user", "AttributeType": "S"}, {"AttributeName": "n", "AttributeType": "N"}],
        BillingMode="PAY_PER_REQUEST",
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
    )
    table.wait_until_exists()
    exact = Decimal("1234567890123456789.1234567890123456789")
    with table.batch_writer() as batch:
        for n in range(60):
            batch.put_item({"user": "ada", "n": n, "total": exact, "tags": {"new"}, "scan": b"\x00\xff"})
    found = table.query(KeyConditionExpression=Key("user").eq("ada") & Key("n").between(9, 11), ScanIndexForward=False)["Items"]
    assert [(item["n"], item["total"], item["scan"].value) for item in found] == [(n, exact, b"\x00\xff") for n in (11, 10, 9)]
    pages = dynamo.meta.client.get_paginator("scan").paginate(TableName="orders", PaginationConfig={"PageSize": 7})
    assert sum(page["Count"] for page in pages) == 60
    try:
        table.put_item(Item={"user": "ada", "n": 1}, ConditionExpression=Attr("user").not_exists())
        raise AssertionError("the item exists")
    except dynamo.meta.client.exceptions.ConditionalCheckFailedException:
        pass

    streams = boto3.client("dynamodbstreams")
    arn = table.latest_stream_arn
    table.update(StreamSpecification={"StreamEnabled": False})
    [shard] = streams.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]
    iterator = streams.get_shard_iterator(StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON")["ShardIterator"]
    records = []
    while iterator:
        page = streams.get_records(ShardIterator=iterator)
        records += page["Records"]
        iterator = page.get("NextShardIterator")
    assert sorted(int(record["dynamodb"]["Keys"]["n"]["N"]) for record in records) == list(range(60))


def run_pynamodb():
    """Tickets with a global index, optimistic locking, a time to live and a transaction."""
    from datetime import timedelta

    from pynamodb.attributes import NumberAttribute, TTLAttribute, UnicodeAttribute, VersionAttribute
    from pynamodb.connection import Connection
    from pynamodb.exceptions import PutError
    from pynamodb.indexes import AllProjection, GlobalSecondaryIndex
    from pynamodb.models import Model
    from pynamodb.transactions import TransactWrite

    class ByAgent(GlobalSecondaryIndex):
        class Meta:
            projection = AllProjection()

        agent = UnicodeAttribute(hash_key=True)
        priority = NumberAttribute(range_key=True)

    class Ticket(Model):
        class Meta:
            table_name = "tickets"
            billing_mode = "PAY_PER_REQUEST"

        id = UnicodeAttribute(hash_key=True)
        agent = UnicodeAttribute()
        priority = NumberAttribute()
        ends = TTLAttribute(null=True)
        version = VersionAttribute()
        by_agent = ByAgent()

    Ticket.create_table(wait=True)
    with TransactWrite(connection=Connection()) as transaction:
        for n in (10, 2, 30):
            transaction.save(Ticket(f"t{n}", agent="ada", priority=n, ends=timedelta(days=1)))
    first, second = Ticket.get("t2"), Ticket.get("t2")
    first.update([Ticket.priority.add(18)])
    try:
        second.save()
        raise AssertionError("the version is outdated")
    except PutError as error:
        assert error.cause_response_code == "ConditionalCheckFailedException"
    assert [ticket.id for ticket in Ticket.by_agent.query("ada", page_size=1)] == ["t10", "t2", "t30"]


def run_celery():
    """A worker stores results with a time to live in a table that Celery creates, and counts the parts of a chord."""
    from celery import Celery, chord
    from celery.contrib.testing.worker import start_worker

    app = Celery(broker="memory://", backend=f"dynamodb://@{os.environ['AWS_REGION']}/results?ttl_seconds=3600")
    app.conf.dynamodb_endpoint_url = os.environ["AWS_ENDPOINT_URL_DYNAMODB"]

    @app.task
    def square(n):
        return n * n

    @app.task
    def total(numbers):
        return sum(numbers)

    app.backend.get("first use creates the table")
    with start_worker(app, perform_ping_check=False):
        assert chord(square.s(n) for n in range(4))(total.s()).get(timeout=60) == 14


globals()[f"run_{sys.argv[1]}"]()
