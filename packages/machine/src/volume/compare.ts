/** Compares two directory trees. Names are bytes, because they need not be valid UTF-8. */
import { closeSync, lstatSync, openSync, readdirSync, readlinkSync, readSync, type Stats } from 'node:fs';
import { extendedAttributes } from '@systole/linux/native/extended-attributes';

const chunkBytes = 1024 * 1024;

const readExtended = await extendedAttributes();

/** The other extended attributes belong to a file system or a security module, and are not copied unchanged. */
const portable = /^(?:user\.|trusted\.(?!SGI_)|system\.posix_acl_|security\.capability$)/;

function hasSameExtendedAttributes(from: Buffer, to: Buffer): boolean {
  const [a, b] = [readExtended(from), readExtended(to)];
  return [...a.keys(), ...b.keys()].every((name) => !portable.test(name) || a.get(name) === b.get(name));
}

function hasSameContents(from: Buffer, to: Buffer, [a, b]: readonly [Buffer, Buffer]): boolean {
  const [first, second] = [openSync(from, 'r'), openSync(to, 'r')];
  try {
    for (;;) {
      const [length, other] = [readSync(first, a), readSync(second, b)];
      if (!a.subarray(0, length).equals(b.subarray(0, other))) return false;
      if (length === 0) return true;
    }
  } finally {
    closeSync(first);
    closeSync(second);
  }
}

/** File systems differ in the precision of their times, and in the size of a directory. */
const attributesOf = (found: Stats): Readonly<Record<string, string | number>> => ({
  mode: found.mode,
  owner: `${found.uid}:${found.gid}`,
  ...(found.isFile() && { size: found.size, 'modification time': Math.floor(found.mtimeMs / 1000) }),
});

const namesIn = (path: Buffer): readonly Buffer[] => readdirSync(path, 'buffer').toSorted((a, b) => a.compare(b));

/** The first difference in names, contents, owners, modes, extended attributes, modification times or links. Undefined if there is none. */
export function differenceOf(original: string, copy: string): string | undefined {
  const buffers = [Buffer.allocUnsafe(chunkBytes), Buffer.allocUnsafe(chunkBytes)] as const;
  const linked = new Map<number, number>();
  const slash = Buffer.from('/');
  const pending = [Buffer.alloc(0)];
  const compare = (path: Buffer): string | undefined => {
    const [from, to] = [Buffer.concat([Buffer.from(original), path]), Buffer.concat([Buffer.from(copy), path])];
    const [a, b] = [lstatSync(from), lstatSync(to)];
    const actual = attributesOf(b);
    const [attribute] = Object.entries(attributesOf(a)).find(([name, value]) => actual[name] !== value) ?? [];
    if (attribute !== undefined) return attribute;
    if (!hasSameExtendedAttributes(from, to)) return 'ACL or an extended attribute';
    if (a.isSymbolicLink())
      return readlinkSync(from, 'buffer').equals(readlinkSync(to, 'buffer')) ? undefined : 'target';
    if (a.isDirectory()) {
      const [names, others] = [namesIn(from), namesIn(to)];
      for (const name of names) pending.push(Buffer.concat([path, slash, name]));
      const isSame = names.length === others.length && names.every((name, index) => others[index]?.equals(name));
      return isSame ? undefined : 'list of files';
    }
    if (!a.isFile()) return undefined;
    if (linked.has(a.ino)) return linked.get(a.ino) === b.ino ? undefined : 'hard link';
    if (a.nlink > 1) linked.set(a.ino, b.ino);
    return hasSameContents(from, to, buffers) ? undefined : 'content';
  };
  for (let path = pending.pop(); path !== undefined; path = pending.pop()) {
    const difference = compare(path);
    if (difference !== undefined) return `the ${difference} of ${original}${path.toString()} differs`;
  }
  return undefined;
}
