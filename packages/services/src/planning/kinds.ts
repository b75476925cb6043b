/** The kinds of services. Each plans its own addition and change; `plan-command.ts` has what they share. */
import type { Definition } from '../definition/options.ts';
import type { ServiceRequest } from '../definition/request.ts';
import { planAdd } from './add.ts';
import { databases } from './database-kind.ts';
import type { ServicePlan } from './plan.ts';
import type { ExistingService, Planner, Planning } from './planner.ts';
import { planSet } from './set.ts';

/** The functions refuse by throwing a SystoleError. The request has passed the check for concurrent changes. */
export interface ServiceKind {
  /** Also gets a repeated `service add`, whose service exists. */
  readonly add: (planner: Planner, request: ServiceRequest) => Planning<ServicePlan>;
  readonly change: (planner: Planner, request: ServiceRequest, existing: ExistingService) => Planning<ServicePlan>;
}

/** Units, commands and Compose projects. */
const programs: ServiceKind = { add: planAdd, change: planSet };

/** The other kinds, each with the test that recognizes its definitions. */
const kinds: readonly (ServiceKind & { readonly has: (definition: Definition) => boolean })[] = [
  { has: ({ database }) => database !== undefined, ...databases },
];

export const kindOf = (definition: Definition): ServiceKind => kinds.find(({ has }) => has(definition)) ?? programs;
