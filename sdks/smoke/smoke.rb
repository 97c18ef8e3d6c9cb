# Tries a client of OpenAPI Generator: smoke.rb <url of a gateway> <token>.
require 'holdfast_sdk'
require 'json'
require 'uri'

url, token = ARGV
address = URI(url)
HoldfastSdk.configure do |configuration|
  configuration.scheme = address.scheme
  configuration.host = "#{address.host}:#{address.port}"
  configuration.server_index = nil
  configuration.access_token = token
end

def check(ok, what)
  raise what.inspect unless ok
end

# The generated client writes a space in a path as "+".
form = { key_encoding: 'form' }
api = HoldfastSdk::KeysApi.new
keys = ['ruby/..', 'ruby/100%', 'ruby/a b', 'ruby/a+b', 'ruby/a/b', 'ruby/ü?#']
tag = nil
keys.each do |key|
  written, _, headers = api.put_key_with_http_info('default', key, form.merge(body: "\x00\xFF".b))
  check(written.revision > 2**31, written)
  tag = headers['ETag']
end
page = HoldfastSdk::ScansApi.new.list_keys('default', prefix: 'ruby/', keys_only: true)
check(page.rows.map(&:key) == keys, page)
api.put_key('default', keys.last, form.merge(body: '1', if_match: tag))
begin
  api.put_key('default', keys.last, form.merge(body: '2', if_match: tag))
  raise 'a condition that does not hold was accepted'
rescue HoldfastSdk::ApiError => e
  check(e.code == 412 && JSON.parse(e.response_body)['code'] == 'HF_PRECONDITION_FAILED', e)
end
