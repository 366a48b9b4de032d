#!/usr/bin/env bash
# Follows docs/users/queues.md#use-sqs-and-sns-clients with the AWS CLI.
set -euo pipefail
trap 'echo "line $LINENO failed" >&2' ERR

aws() { /usr/bin/aws --endpoint-url "$AWS_ENDPOINT_URL" --output text "$@"; }

# refused CODE COMMAND...: the command fails with that error.
refused() {
  local output
  ! output=$("${@:2}" 2>&1) && grep -qF "($1)" <<<"$output" && return
  echo "want $1, got: $output" >&2
  return 1
}

unset AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_DEFAULT_REGION
hcpctl service-account create worker
hcpctl member add sa:worker project-owner
eval "$(hcpctl service-account create-key worker --jq .access_key | tee worker.key | hcpctl queue credentials)"
hcpctl queue credentials -o json --file worker.key | grep -qF "\"$AWS_ACCESS_KEY_ID\""

url=$(aws sqs create-queue --queue-name jobs --query QueueUrl)
[[ $url == "$AWS_ENDPOINT_URL"/prj_*/jobs ]]
[ "$(aws sqs list-queues --query 'QueueUrls[0]')" = "$url" ]
aws sqs send-message --queue-url "$url" --message-body 'a <b> & c'
received=$(aws sqs receive-message --queue-url "$url" --visibility-timeout 0 --query 'Messages[0].[Body,ReceiptHandle]')
IFS=$'\t' read -r body stale <<<"$received"
[ "$body" = 'a <b> & c' ]
receipt=$(aws sqs receive-message --queue-url "$url" --query 'Messages[0].ReceiptHandle')
refused ReceiptHandleIsInvalid aws sqs delete-message --queue-url "$url" --receipt-handle "$stale"
aws sqs delete-message --queue-url "$url" --receipt-handle "$receipt"

head -c 262145 /dev/zero | tr '\0' x >large
refused InvalidParameterValue aws sqs send-message --queue-url "$url" --message-body file://large
AWS_SECRET_ACCESS_KEY=wrong refused SignatureDoesNotMatch aws sqs list-queues

topic=$(aws sns create-topic --name orders --query TopicArn)
arn=$(aws sqs get-queue-attributes --queue-url "$url" --attribute-names QueueArn --query Attributes.QueueArn)
aws sns subscribe --topic-arn "$topic" --protocol sqs --notification-endpoint "$arn" --attributes RawMessageDelivery=true
aws sns publish --topic-arn "$topic" --message paid
[ "$(aws sqs receive-message --queue-url "$url" --wait-time-seconds 20 --query 'Messages[0].Body')" = paid ]
aws sns delete-topic --topic-arn "$topic"
aws sqs delete-queue --queue-url "$url"
refused AWS.SimpleQueueService.NonExistentQueue aws sqs get-queue-url --queue-name jobs
