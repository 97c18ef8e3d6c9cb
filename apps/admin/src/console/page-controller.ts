import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { extname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { Public } from '@holdfast/access';
import { HoldfastError } from '@holdfast/wire';
import { Controller, Get, Inject, Param, Req, Res } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { WEB_CONSOLE } from '../tokens.ts';
import type { WebConsole } from './web-console.ts';

const MEDIA_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.txt': 'text/plain; charset=utf-8',
};

/**
 * Allows scripts, styles and requests of this origin only. `require-trusted-types-for` makes the browser reject scripts
 * that convert text to HTML.
 */
const PAGE_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join('; ');

const NOT_BUILT = 'The console is not built: run npm run build, and start the admin app again.\n';

interface WebFile {
  readonly mediaType: string;
  readonly body: Buffer;
  readonly zipped: Buffer;
}

/** Serves the page and its files from memory. They are public; their data come from routes that require a token. */
@Controller()
export class PageController {
  readonly #page: WebFile | undefined;
  readonly #assets = new Map<string, WebFile>();

  constructor(@Inject(WEB_CONSOLE) { options: { webDirectory } }: WebConsole) {
    if (!existsSync(join(webDirectory, 'index.html'))) return;
    this.#page = fileAt(join(webDirectory, 'index.html'));
    const assets = join(webDirectory, 'assets');
    for (const name of readdirSync(assets)) this.#assets.set(name, fileAt(join(assets, name)));
  }

  @Get()
  @Public()
  page(@Req() request: FastifyRequest, @Res() reply: FastifyReply): void {
    const page = this.#page;
    reply
      .header('content-security-policy', PAGE_POLICY)
      .header('x-content-type-options', 'nosniff')
      .header('referrer-policy', 'no-referrer')
      .header('cross-origin-opener-policy', 'same-origin')
      .header('cache-control', 'no-cache');
    if (page === undefined) void reply.code(503).type('text/plain; charset=utf-8').send(NOT_BUILT);
    else send(request, reply, page);
  }

  @Get('assets/:name')
  @Public()
  asset(@Param('name') name: string, @Req() request: FastifyRequest, @Res() reply: FastifyReply): void {
    const file = this.#assets.get(name);
    if (file === undefined) throw new HoldfastError('HF_NOT_FOUND');
    // The name of the file changes with its content.
    reply.header('cache-control', 'public, max-age=31536000, immutable');
    reply.header('x-content-type-options', 'nosniff');
    send(request, reply, file);
  }
}

function fileAt(path: string): WebFile {
  const body = readFileSync(path);
  return {
    mediaType: MEDIA_TYPES[extname(path)] ?? 'application/octet-stream',
    body,
    zipped: gzipSync(body),
  };
}

function send(request: FastifyRequest, reply: FastifyReply, { mediaType, body, zipped }: WebFile): void {
  reply.header('vary', 'accept-encoding').type(mediaType);
  const takesGzip = /\bgzip\b/.test(String(request.headers['accept-encoding'] ?? ''));
  void (takesGzip ? reply.header('content-encoding', 'gzip').send(zipped) : reply.send(body));
}
