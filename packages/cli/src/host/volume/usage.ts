/** Finds the mounts and the processes that use a directory or a device. */
import { constants, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { ifPresent } from './programs.ts';

const unescaped = (path: string): string =>
  path.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCodePoint(Number.parseInt(octal, 8)));

/** `device` is `MAJOR:MINOR`. */
export const mounts = (): readonly { readonly device: string; readonly path: string }[] =>
  readFileSync('/proc/self/mountinfo', 'utf8')
    .trim()
    .split('\n')
    .map((line) => line.split(' '))
    .map((fields) => ({ device: fields[2] ?? '', path: unescaped(fields[4] ?? '') }));

export interface OpenFile {
  readonly pid: string;
  readonly descriptor: string;
  readonly path: string;
}

export const openFiles = (): readonly OpenFile[] =>
  readdirSync('/proc')
    .filter((pid) => /^\d+$/.test(pid))
    .flatMap((pid) =>
      (ifPresent(() => readdirSync(`/proc/${pid}/fd`)) ?? []).map((descriptor) => ({
        pid,
        descriptor,
        path: ifPresent(() => readlinkSync(`/proc/${pid}/fd/${descriptor}`)) ?? '',
      })),
    );

export const processNames = (files: readonly OpenFile[]): readonly string[] => [
  ...new Set(files.flatMap(({ pid }) => ifPresent(() => readFileSync(`/proc/${pid}/comm`, 'utf8').trim()) ?? [])),
];

function isWritable({ pid, descriptor }: OpenFile): boolean {
  const info = ifPresent(() => readFileSync(`/proc/${pid}/fdinfo/${descriptor}`, 'latin1')) ?? '';
  const flags = Number.parseInt(/^flags:\s*(\d+)/m.exec(info)?.[1] ?? '0', 8);
  return (flags & (constants.O_WRONLY | constants.O_RDWR)) !== 0;
}

export const writersOf = (directory: string, files: readonly OpenFile[]): readonly string[] =>
  processNames(files.filter((one) => one.path.startsWith(`${directory}/`) && isWritable(one)));
