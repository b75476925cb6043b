/** How the explanations of a decision name its resources. */
import { configuredNames, type ResourceNames } from '@systole/cib';
import type { Decision } from '@systole/pe';

export const namesOf = ({ clusterState }: Decision): ResourceNames => configuredNames(clusterState.cib.configuration);
