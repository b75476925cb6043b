/** The files of the built page. They are small and change only with the release, so they are read once. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { brotliCompressSync, constants } from 'node:zlib';

export interface PageFile {
  readonly type: string;
  readonly body: Uint8Array<ArrayBuffer>;
  /** The body compressed with Brotli; absent for formats that are already compressed. */
  readonly compressed?: Uint8Array<ArrayBuffer>;
  /** Whether the file name contains a content hash. */
  readonly isImmutable: boolean;
}

/** The highest quality saves only a few kilobytes more, and would delay the start of the process by about a second. */
const compression = { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } };

const types: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.txt': 'text/plain; charset=utf-8',
  '.woff2': 'font/woff2',
};

/** Next to the built program or, when running from source, in `dist/`. */
const candidates = ['../page/', '../../../dist/packages/console/page/'];

/** The directory of the built page, or undefined if it has not been built. */
function builtPage(): string | undefined {
  const directories = candidates.map((place) => fileURLToPath(new URL(place, import.meta.url)));
  return directories.find(
    (directory) => existsSync(join(directory, 'index.html')) && !existsSync(join(directory, 'main.tsx')),
  );
}

/** The files by URL path; the HTML document is `/`. Empty if the page has not been built. */
export function readPageFiles(directory = builtPage()): ReadonlyMap<string, PageFile> {
  if (directory === undefined) return new Map();
  return new Map(
    readdirSync(directory).map((name) => {
      const body = Uint8Array.from(readFileSync(join(directory, name)));
      const file: PageFile = {
        type: types[extname(name)] ?? 'application/octet-stream',
        body,
        ...(extname(name) === '.woff2' ? {} : { compressed: Uint8Array.from(brotliCompressSync(body, compression)) }),
        isImmutable: /-[\w-]{8}\.\w+$/.test(name),
      };
      return [name === 'index.html' ? '/' : `/${name}`, file] as const;
    }),
  );
}
