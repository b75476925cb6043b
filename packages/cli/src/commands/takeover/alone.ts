/** Holds the takeover lease while a command runs, so that only one takeover command runs in the cluster at a time. */
import { randomUUID } from 'node:crypto';
import { SystoleError } from '@systole/kernel';
import type { Context } from '../../shell/context.ts';
import { leaseMs, leasePrefix, otherLeaseHolder } from '@systole/takeover/lease';

/** @throws SystoleError `refused` if another shell holds the lease. */
export async function alone(context: Context, run: (context: Context) => Promise<number>): Promise<number> {
  if (context.options.isDryRun) return await run(context);
  const { client } = context;
  const { node } = await client.status();
  const name = leasePrefix + randomUUID();
  const write = (value: string | null): Promise<unknown> => client.setAttributes({ node, values: { [name]: value } });
  // A failure to renew or release the lease does not abort a command that has already started.
  const warn = (error: Error): void =>
    context.remark(`warning: could not write the attribute ${name}: ${error.message}`);
  await write(String(Date.now()));
  const renewal = setInterval(() => void write(String(Date.now())).catch(warn), leaseMs / 3);
  try {
    const other = otherLeaseHolder(await client.cib(), name, Date.now());
    if (other === undefined) return await run(context);
    throw new SystoleError(
      'refused',
      `nothing was changed: another systole takeover command is running on ${other}. If it was killed, try again in ${leaseMs / 1000} s`,
    );
  } finally {
    clearInterval(renewal);
    await write(null).catch(warn);
  }
}
