# The life of a table with the command line of AWS.
set -euo pipefail
table=(--table-name music)
aws dynamodb create-table "${table[@]}" --billing-mode PAY_PER_REQUEST --tags Key=team,Value=audio \
  --key-schema AttributeName=song,KeyType=HASH --attribute-definitions AttributeName=song,AttributeType=S
aws dynamodb wait table-exists "${table[@]}"
for song in one two three; do aws dynamodb put-item "${table[@]}" --item "{\"song\": {\"S\": \"$song\"}}"; done
[[ $(aws dynamodb scan "${table[@]}" --page-size 1 --query 'Items[].song.S' --output text | xargs) == 'one three two' ]]
! aws dynamodb get-item --table-name absent --key '{"song": {"S": "one"}}' 2> error.txt
grep ResourceNotFoundException error.txt
aws dynamodb delete-table "${table[@]}"
aws dynamodb wait table-not-exists "${table[@]}"
