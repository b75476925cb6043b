/** The program behind `check-nfs [PATH]`. */
import { checkNfs, isInGracePeriod } from '../../checks/nfs.ts';

const degraded = 190;

function report(exitCode: number, reason: string): void {
  process.stdout.write(`${reason}\n`);
  process.exitCode = exitCode;
}

async function run(): Promise<void> {
  const [server, path] = [{ host: '127.0.0.1', port: 2049 }, process.argv[2]];
  const { ok, reason } = await checkNfs(server, path);
  if (!ok) report(1, reason);
  // This must not be a failure: clients reclaim their locks through the address, which starts only after this check.
  else if (await isInGracePeriod(server, path, '/proc/fs/nfsd'))
    report(degraded, 'unavailable: new files cannot be opened until the NFS grace period ends, which needs no action');
}

void run();
