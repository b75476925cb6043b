/** The requests of a driven procedure that any member can make, so that they do not tie it to a machine. */
import type { ResourceLog, ServiceSurvey, ServiceSurveyRequest } from '@systole/api';
import type { Change, Cib } from '@systole/cib';

export type Request =
  | { readonly type: 'survey'; readonly survey: ServiceSurveyRequest }
  | { readonly type: 'logs'; readonly resource: string; readonly lines: number }
  | { readonly type: 'cleanUp'; readonly targets: readonly { readonly resource: string; readonly node: string }[] }
  /** Predicts which runs of jobs this change would interrupt. */
  | { readonly type: 'forecast'; readonly change: Change }
  /** Predicts the CIB after the cluster has acted on this one. */
  | { readonly type: 'settle'; readonly cib: Cib };

export type NodeSurvey = ServiceSurvey & { readonly node: string };

/** Empty if the request has failed, and may be repeated. */
export interface Reply {
  /** From the members that have responded. */
  readonly surveys?: readonly NodeSurvey[];
  /** The members whose survey has ended with an error. */
  readonly failures?: readonly { readonly node: string; readonly problem: string }[];
  readonly logs?: readonly (ResourceLog & { readonly node: string })[];
  readonly isCleaned?: true;
  readonly settled?: Cib;
  /** The IDs of the runs. */
  readonly interrupted?: readonly string[];
}
