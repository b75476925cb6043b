/** The parameters of the floating IP address that most recipes have. */
import type { Parameter } from './recipe.ts';

export const address: Parameter = { name: 'ip', meaning: 'the IP address that clients connect to', kind: 'address' };
export const addressOptions: readonly Parameter[] = [
  {
    name: 'cidr_netmask',
    meaning: 'the prefix length (default: that of the matching network)',
    kind: 'number',
    isOptional: true,
  },
  { name: 'nic', meaning: 'the network interface (default: the one on the matching network)', isOptional: true },
];
