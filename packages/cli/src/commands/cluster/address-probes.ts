/** The part of `systole cluster health` that tests whether ARP probes and neighbor solicitations pass between the nodes. */
import type { Finding, ProbeTest } from '@systole/api';
import type { Context } from '../../shell/context.ts';

export async function addressProbes(context: Context): Promise<readonly Finding[]> {
  const { parts } = await context.client.gather('probes');
  const tests = parts
    .toSorted((a, b) => (a.node < b.node ? -1 : 1))
    .flatMap(({ node, probes = [], problem }) => {
      if (problem !== undefined) context.remark(`note: could not test the ARP probes of ${node}: ${problem}`);
      return probes.map((test) => ({ node, ...test }));
    });
  // Among more nodes, the quorum shows which one is cut off.
  const silent = parts.length === 2 ? new Set(tests.flatMap(({ silentGateway }) => silentGateway ?? [])) : [];
  for (const gateway of silent)
    context.remark(
      `note: the gateway ${gateway} does not answer pings, so a node whose IP packets are dropped would keep its floating addresses; allow ICMP echo requests from the nodes to the gateway`,
    );
  return tests.flatMap(probeFinding);
}

function probeFinding({
  node,
  address,
  interface: name,
  answered,
}: ProbeTest & { readonly node: string }): readonly Finding[] {
  const probes = address.includes(':') ? 'neighbor solicitations' : 'ARP probes';
  const subject = `the ${probes} of ${node} for ${address} on ${name} get no answer`;
  if (answered === 'probes') return [];
  if (answered === 'requests')
    return [
      {
        level: 'warning',
        text: `${subject}, although ordinary ARP requests do, so a duplicate IP address would not be reported`,
        advice:
          'allow ARP packets from 0.0.0.0 in the anti-spoofing filter of the switch or hypervisor; failover works without them',
      },
    ];
  return [
    {
      level: 'warning',
      text: `${subject}, so several nodes would keep the address in a split brain`,
      advice:
        'allow ARP and neighbor discovery between the nodes, or set check_duplicates=never if the network cannot pass them',
    },
  ];
}
