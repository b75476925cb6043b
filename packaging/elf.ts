/** Reads what an executable or a shared library needs from the system, with `readelf` from binutils. */
import { execFileSync } from 'node:child_process';

export interface ElfFile {
  readonly path: string;
  /** The architecture, as `readelf` names it. */
  readonly machine: string;
  /** The shared libraries that it links, such as `libc.so.6`. */
  readonly libraries: readonly string[];
  /** The symbol versions of the C library that it uses, such as `2.28`. */
  readonly glibcVersions: readonly string[];
}

export function readElf(path: string): ElfFile {
  const text = execFileSync('readelf', ['--file-header', '--dynamic', '--version-info', '--wide', path], {
    encoding: 'utf8',
    env: { ...process.env, LC_ALL: 'C' },
    maxBuffer: Infinity,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  return {
    path,
    machine: /(?<=^ +Machine: +)\S.*/mu.exec(text)?.[0] ?? 'an unknown architecture',
    libraries: text.match(/(?<=\(NEEDED\) +Shared library: \[)[^\]]+/gu) ?? [],
    glibcVersions: text.match(/(?<=Name: GLIBC_)[\d.]+/gu) ?? [],
  };
}
