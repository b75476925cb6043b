/** The policy engine for tests that write their own CIBs: quorum is as recorded, and the time zone defaults to UTC. */
import { type Cib, policyInput } from '@systole/cib';
import * as pe from '@systole/pe';

type Options = Omit<Parameters<typeof pe.simulate>[1], 'timeZone'> & { readonly timeZone?: string | undefined };

const complete = ({ timeZone = 'UTC', ...options }: Options): Parameters<typeof pe.simulate>[1] => ({
  timeZone,
  ...options,
});

export const schedule = (cib: Cib, options: Options): pe.Decision =>
  pe.schedule(policyInput(cib, 'recorded'), complete(options));

export const simulate = (cib: Cib, options: Options): pe.Simulation =>
  pe.simulate(policyInput(cib, 'recorded'), complete(options));

export const readClusterState = (cib: Cib, now: number): pe.ClusterState =>
  pe.readClusterState(policyInput(cib, 'recorded'), complete({ now }));
