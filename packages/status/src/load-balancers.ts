/** Finds the load balancer resources in a configuration. */
import { allPrimitives, type Configuration, type Primitive } from '@systole/cib';

export const loadBalancersIn = ({ resources }: Configuration): readonly Primitive[] =>
  allPrimitives(resources).filter(({ agent }) => agent?.provider === 'systole' && agent.type === 'ipvs');
