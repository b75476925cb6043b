/** Finds the load balancer resources in a configuration. */
import { allPrimitives, type Configuration, type Primitive, traitsOf } from '@systole/cib';

export const loadBalancersIn = ({ resources }: Configuration): readonly Primitive[] =>
  allPrimitives(resources).filter(({ agent }) => traitsOf(agent).feature === 'load-balancer');
