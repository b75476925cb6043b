/** The built-in health check `check-nfs [PATH]`. */
import { checkNfs, isInGracePeriod } from '../../checks/nfs.ts';
import type { ResidentAgent } from '../../src/resident.ts';

const degraded = 190;
const server = { host: '127.0.0.1', port: 2049 };

export const agent: ResidentAgent = async ({ args: [path], signal }) => {
  const { ok, reason } = await checkNfs(server, path, signal);
  if (!ok) return { code: 1, output: `${reason}\n` };
  if (!(await isInGracePeriod(server, path, '/proc/fs/nfsd'))) return { code: 0 };
  // This must not be a failure: clients reclaim their locks through the address, which starts only after this check.
  const output = 'unavailable: new files cannot be opened until the NFS grace period ends, which needs no action\n';
  return { code: degraded, output };
};
