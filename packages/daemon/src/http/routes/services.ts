/** The route with which `systole service add` inspects and prepares all members. */
import { routes, type ServiceSurveyRequest } from '@systole/api';
import { unpackAnswers } from '../../host/answers/unpack-answers.ts';
import { type App, postRoute } from '../request/respond.ts';

export function serviceRoutes(app: App): void {
  postRoute<ServiceSurveyRequest>(app, routes.serviceSurvey, 'serviceSurvey', async (request, access) =>
    unpackAnswers(await access.request({ type: 'gather', question: { what: 'service', request } })),
  );
}
