/**
 * A process that runs one command on one disk and prints the result as JSON: `disk-command-process DISK COMMAND`. It exits
 * with status 3 if the disk can be read but has not been initialized, and with 1 after any other error.
 */
import process from 'node:process';
import { DiskError, type DiskCommand, runDiskCommand } from '@systole/stonith/disk';
import { Sectors } from './sectors.ts';

// The caller starts the disk's timeout at this line, so that process startup does not count.
process.stdout.write('\n');
const [disk = '', command = ''] = process.argv.slice(2);
try {
  const sectors = Sectors.open(disk);
  process.stdout.write(
    JSON.stringify(sectors.run(runDiskCommand(JSON.parse(command) as DiskCommand, sectors.sectorBytes))),
  );
} catch (error) {
  if (!(error instanceof DiskError)) throw error;
  process.stderr.write(`${error.message}\n`);
  process.exitCode = error.cause === 'uninitialized' ? 3 : 1;
}
