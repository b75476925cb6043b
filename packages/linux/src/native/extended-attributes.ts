/** Reads a file's extended attributes, which include its ACLs and capabilities. Node does not expose them. */
import { constants } from 'node:os';
import { getSystemErrorName } from 'node:util';
import { callC } from './library.ts';

/** The kernel's limit for a value, and for a list of names. */
const bytesMax = 65_536;

/** Does not follow a symbolic link. Names and values are bytes, so they are decoded as Latin-1. */
export type ReadAttributes = (path: Buffer) => ReadonlyMap<string, string>;

const terminated = (text: Buffer): Buffer => Buffer.concat([text, Buffer.alloc(1)]);

export const extendedAttributes = (): Promise<ReadAttributes> =>
  callC((c, koffi) => {
    const list = c.func('long llistxattr(const void *, void *, size_t)');
    const get = c.func('long lgetxattr(const void *, const void *, void *, size_t)');
    const buffer = Buffer.allocUnsafe(bytesMax);
    const resultOf = (length: number, path: Buffer): string => {
      if (length >= 0) return buffer.toString('latin1', 0, length);
      const errno = koffi.errno();
      if (errno === constants.errno.ENOTSUP) return '';
      throw new Error(`cannot read the extended attributes of ${path.toString()}: ${getSystemErrorName(-errno)}`);
    };
    return (path) => {
      const file = terminated(path);
      const valueOf = (name: string): string =>
        resultOf(Number(get(file, terminated(Buffer.from(name, 'latin1')), buffer, bytesMax)), path);
      const names = resultOf(Number(list(file, buffer, bytesMax)), path).split('\0');
      return new Map(names.slice(0, -1).map((name) => [name, valueOf(name)]));
    };
  });
