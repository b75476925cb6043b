/** The program behind `check-nfs [PATH]`. */
import { checkNfs } from '../../checks/nfs.ts';

async function run(): Promise<void> {
  const { ok, reason } = await checkNfs({ host: '127.0.0.1', port: 2049 }, process.argv[2]);
  if (ok) return;
  process.stdout.write(`${reason}\n`);
  process.exitCode = 1;
}

void run();
