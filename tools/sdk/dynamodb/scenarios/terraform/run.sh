#!/usr/bin/env bash
# Terraform's AWS provider creates, changes, imports and destroys tables. The plan after each step must be empty.
set -euo pipefail
cd "$(dirname "$0")"
export TF_VAR_endpoint=$AWS_ENDPOINT_URL_DYNAMODB TF_VAR_step=1 TF_INPUT=0
rm -f terraform.tfstate*
tofu init -plugin-dir "$(dirname "$(command -v tofu)")/../plugins"
for TF_VAR_step in 1 2; do
  tofu apply -auto-approve
  tofu plan -detailed-exitcode
done
tofu state rm aws_dynamodb_table.orders
tofu import aws_dynamodb_table.orders orders
tofu plan -detailed-exitcode
tofu destroy -auto-approve
