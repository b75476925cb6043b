/** Holds the lease of `takeover/lease.ts` while a command runs. */
import { randomUUID } from 'node:crypto';
import { SystoleError } from '@systole/kernel';
import type { Context } from '../../shell/context.ts';
import { leaseMs, leasePrefix, otherLeaseHolder } from '@systole/takeover/lease';

/** @throws SystoleError `refused` while another shell has it. */
export async function alone(context: Context, run: (context: Context) => Promise<number>): Promise<number> {
  if (context.options.isDryRun) return await run(context);
  const { client } = context;
  const { node } = await client.status();
  const name = leasePrefix + randomUUID();
  const write = (value: string | null): Promise<unknown> => client.setAttributes({ node, values: { [name]: value } });
  // What has begun is not broken off for it.
  const warn = (error: Error): void =>
    context.remark(`warning: could not write the attribute ${name}: ${error.message}`);
  await write(String(Date.now()));
  const renewal = setInterval(() => void write(String(Date.now())).catch(warn), leaseMs / 3);
  try {
    const other = otherLeaseHolder(await client.cib(), name, Date.now());
    if (other === undefined) return await run(context);
    throw new SystoleError(
      'refused',
      `nothing was changed: another systole takeover is at work on ${other}. If that was killed, try again in ${leaseMs / 1000} s`,
    );
  } finally {
    clearInterval(renewal);
    await write(null).catch(warn);
  }
}
