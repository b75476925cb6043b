/** Output files that may contain secrets, such as a configuration with its passwords. */
import { closeSync, fchmodSync, fstatSync, openSync, writeFileSync } from 'node:fs';
import process from 'node:process';

/** Only the owner may read it, even if the file existed. Devices, pipes and other users' files keep their mode. */
export function writePrivateFile(path: string, content: string | Uint8Array): void {
  const file = openSync(path, 'w', 0o600);
  try {
    const stats = fstatSync(file);
    if (stats.isFile() && stats.uid === process.geteuid?.()) fchmodSync(file, 0o600);
    writeFileSync(file, content);
  } finally {
    closeSync(file);
  }
}
