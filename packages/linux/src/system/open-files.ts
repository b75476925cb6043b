/** Interprets what `/proc` says about an open file. */
import { constants } from 'node:fs';

/** @param info The contents of `/proc/PID/fdinfo/DESCRIPTOR`. */
export function isOpenForWriting(info: string): boolean {
  const flags = Number.parseInt(/^flags:\s*(\d+)/mu.exec(info)?.[1] ?? '0', 8);
  return (flags & (constants.O_WRONLY | constants.O_RDWR)) !== 0;
}
