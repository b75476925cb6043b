/** The syntax of the option `backup`. */
import { fail, ok, type Result } from '@systole/kernel';

export type Location = { readonly directory: string } | { readonly bucket: string; readonly prefix: string };

export const defaultKeep = '14d';

/** The prefix has no slash at either end. The error does not quote a URL, which may contain a password. */
export function parseLocation(text: string): Result<Location, string> {
  const path = text.replace(/\/+$/u, '');
  if (/\/\.{0,2}(?:\/|$)/u.test(path.replace(/^s3:\/\//u, ''))) return fail('a part of the path is empty, "." or ".."');
  if (path.startsWith('/')) return ok({ directory: path });
  const [, bucket, prefix = ''] = /^s3:\/\/([a-z\d][a-z\d.-]{1,61}[a-z\d])(?:\/([\w./-]+))?$/u.exec(path) ?? [];
  return bucket === undefined
    ? fail('expected an absolute directory, or s3://BUCKET/PREFIX with only letters, digits and . _ - /')
    : ok({ bucket, prefix });
}
