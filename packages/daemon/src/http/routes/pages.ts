/**
 * Registers all console routes. The caller must already have put `access` into the context, since every route depends
 * on it.
 */
import { consoleRoutes } from '@systole/api';
import type { Backend } from '../request/backend.ts';
import type { DraftPermissions } from '../request/draft-actions.ts';
import type { App, AppContext } from '../request/respond.ts';
import { draftRoutes } from './drafts.ts';
import { nowRoutes } from './now.ts';
import { questionRoutes } from './questions.ts';
import { resilienceRoutes } from './resilience.ts';
import { storyRoutes } from './story.ts';
import { topologyRoutes } from './topology.ts';

export function pageRoutes(app: App, backend: Backend, permissionsOf: (context: AppContext) => DraftPermissions): void {
  nowRoutes(app, backend);
  resilienceRoutes(app, backend, consoleRoutes.resilience);
  questionRoutes(app, backend);
  storyRoutes(app, backend);
  topologyRoutes(app, backend);
  draftRoutes(app, backend, permissionsOf);
}
