/** Finds the mounts and the processes that use a directory or a device. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { isOpenForWriting } from '@systole/linux/system/open-files';
import { type Mount, parseMounts } from '@systole/linux/system/separate-storage';
import { ifPresent } from './programs.ts';

export const mounts = (): readonly Mount[] => parseMounts(readFileSync('/proc/self/mountinfo', 'utf8'));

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

const isWritable = ({ pid, descriptor }: OpenFile): boolean =>
  isOpenForWriting(ifPresent(() => readFileSync(`/proc/${pid}/fdinfo/${descriptor}`, 'latin1')) ?? '');

export const writersOf = (directory: string, files: readonly OpenFile[]): readonly string[] =>
  processNames(files.filter((one) => one.path.startsWith(`${directory}/`) && isWritable(one)));
