/** The route with which the `service` commands inspect and prepare all members. */
import type { Gathered } from '@systole/api';
import { unpackAnswers } from '../../host/answers/unpack-answers.ts';
import type { Outcome, SomeHandlers } from '../request/dispatch.ts';

export const serviceHandlers = {
  surveyService: async ({ body, access }) => {
    const answer = await access.request({ type: 'gather', question: { what: 'service', request: body } });
    return (await unpackAnswers(answer)) as Outcome<Gathered>;
  },
} satisfies SomeHandlers;
