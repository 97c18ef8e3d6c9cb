import aws4 from 'aws4';

/** Signs requests for `/dynamodb`, for programs that must not pay for an SDK, or that send what no SDK would. */
export class DynamoDbSigner {
  readonly #host: string;
  readonly #credentials: aws4.Credentials;

  static async create(gatewayUrl: string, token: string): Promise<DynamoDbSigner> {
    const response = await fetch(`${gatewayUrl}/v1/dynamodb-credentials`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
      body: '{}',
    });
    const pair = (await response.json()) as Record<'access_key_id' | 'secret_access_key', string>;
    return new DynamoDbSigner(new URL(gatewayUrl).host, {
      accessKeyId: pair.access_key_id,
      secretAccessKey: pair.secret_access_key,
    });
  }

  private constructor(host: string, credentials: aws4.Credentials) {
    this.#host = host;
    this.#credentials = credentials;
  }

  /** @returns the header fields to send, except for `Host` and `Content-Length` */
  sign(headers: Readonly<Record<string, string>>, body: string | Uint8Array): Record<string, string> {
    const all = { 'content-type': 'application/x-amz-json-1.0', ...headers };
    const request = {
      host: this.#host,
      path: '/dynamodb',
      service: 'dynamodb',
      method: 'POST',
      headers: all,
      body: Buffer.from(body),
    };
    const {
      Host: _host,
      'Content-Length': _length,
      ...signed
    } = aws4.sign(request, this.#credentials).headers ?? {};
    return signed as Record<string, string>;
  }
}
