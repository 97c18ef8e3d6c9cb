terraform {
  required_providers {
    aws = { source = "registry.terraform.io/hashicorp/aws" }
  }
}

variable "endpoint" { type = string }
variable "step" { type = number }
variable "protected" {
  description = "Whether the cluster has encryption at rest and the log backup."
  type        = bool
  default     = false
}

provider "aws" {
  skip_credentials_validation = true
  skip_requesting_account_id  = true
  endpoints {
    dynamodb = var.endpoint
    kms      = var.endpoint
  }
}

resource "aws_dynamodb_table" "orders" {
  name             = "orders"
  billing_mode     = "PAY_PER_REQUEST"
  hash_key         = "a"
  range_key        = "b"
  stream_enabled   = true
  stream_view_type = var.step == 1 ? "KEYS_ONLY" : "NEW_IMAGE"
  table_class      = var.step == 1 ? "STANDARD" : "STANDARD_INFREQUENT_ACCESS"
  tags             = { "step-${var.step}" = "yes" }

  dynamic "attribute" {
    for_each = ["a", "b", "c", "d${var.step}"]
    content {
      name = attribute.value
      type = "S"
    }
  }
  local_secondary_index {
    name               = "local"
    range_key          = "c"
    projection_type    = "INCLUDE"
    non_key_attributes = ["total"]
  }
  global_secondary_index {
    name            = "replaced"
    projection_type = "ALL"
    dynamic "key_schema" {
      for_each = { a = "HASH", b = "HASH", c = "RANGE", "d${var.step}" = "RANGE" }
      content {
        attribute_name = key_schema.key
        key_type       = key_schema.value
      }
    }
  }
  global_secondary_index {
    name            = "changed"
    projection_type = "KEYS_ONLY"
    key_schema {
      attribute_name = "c"
      key_type       = "HASH"
    }
    on_demand_throughput {
      max_read_request_units  = 10 * var.step
      max_write_request_units = 10
    }
    warm_throughput {
      read_units_per_second  = 13000 * var.step
      write_units_per_second = 5000
    }
  }
  on_demand_throughput {
    max_read_request_units  = var.step == 1 ? 10 : -1
    max_write_request_units = 10
  }
  warm_throughput {
    read_units_per_second  = 13000 * var.step
    write_units_per_second = 5000
  }
  ttl {
    attribute_name = "ends"
    enabled        = var.step == 1
  }
  point_in_time_recovery { enabled = var.protected }
  server_side_encryption { enabled = var.protected }
}

resource "aws_dynamodb_table" "billed" {
  for_each = { raised = var.step, to-on-demand = 2 - var.step, to-provisioned = var.step - 1 }

  name                        = each.key
  billing_mode                = each.value == 0 ? "PAY_PER_REQUEST" : "PROVISIONED"
  read_capacity               = each.value == 0 ? null : each.value
  write_capacity              = each.value == 0 ? null : each.value
  hash_key                    = "id"
  deletion_protection_enabled = var.step == 1

  attribute {
    name = "id"
    type = "S"
  }
  global_secondary_index {
    name            = "by-id"
    hash_key        = "id"
    projection_type = "ALL"
    read_capacity   = each.value == 0 ? null : each.value
    write_capacity  = each.value == 0 ? null : each.value
  }
  point_in_time_recovery { enabled = var.protected && each.value > 0 }
  server_side_encryption { enabled = var.protected && each.value > 0 }
}

resource "aws_dynamodb_table_item" "step" {
  table_name = aws_dynamodb_table.billed["raised"].name
  hash_key   = "id"
  item       = jsonencode({ id = { S = "step" }, number = { N = tostring(var.step) } })
}

data "aws_dynamodb_table" "orders" { name = aws_dynamodb_table.orders.id }
