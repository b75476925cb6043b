/** The route with which `systole service reload` runs its steps on the members. */
import type { Gathered } from '@systole/api';
import { unpackAnswers } from '../../host/answers/unpack-answers.ts';
import type { Outcome, SomeHandlers } from '../request/dispatch.ts';

export const serviceReloadHandlers = () =>
  ({
    reloadService: async ({ body, access }) => {
      const answer = await access.request({ type: 'gather', question: { what: 'reload', request: body } });
      return (await unpackAnswers(answer)) as Outcome<Gathered>;
    },
  }) satisfies SomeHandlers;
