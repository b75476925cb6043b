/** Writes small files in /run. */
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/** A concurrent reader, such as systemd, sees the whole file or none. */
export function writeWhole(path: string, text: string): void {
  const draft = `${path}.${process.pid}`;
  mkdirSync(dirname(path), { recursive: true, mode: 0o755 });
  writeFileSync(draft, text, { mode: 0o644 });
  renameSync(draft, path);
}
