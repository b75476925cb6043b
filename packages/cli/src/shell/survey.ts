/** Asks all members about one program or address of a service. */
import type { ServiceSurveyRequest } from '@systole/api';
import type { SurveyedNode } from '@systole/services/definition/preflight';
import { anyProgram, type Replies, survey as surveySteps } from '@systole/services/planning/survey';
import type { Context } from './context.ts';
import { execute } from './procedure.ts';

export const survey = (context: Context, request: ServiceSurveyRequest): Promise<Replies> =>
  execute(context, surveySteps(request));

/** The members that respond, with their networks and with any host that answers for the address. */
export async function surveyAddress(context: Context, name: string, address: string): Promise<readonly SurveyedNode[]> {
  const { nodes } = await survey(context, { name, ...anyProgram, address, isFull: true });
  return nodes.flatMap(({ installation, ...rest }) => (installation === undefined ? [] : { ...rest, installation }));
}
