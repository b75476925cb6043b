/** A client with which the daemon calls its own API on behalf of a caller. Every route checks that caller's permissions as usual. */
import { Client } from '@systole/api/client';
import type { Caller } from './backend.ts';
import type { App } from './respond.ts';

export const ownClient = (app: App, caller: Caller): Client =>
  new Client({
    request: async ({ method, path, body }) => {
      const headers = { 'content-type': 'application/json' };
      const response = await app.request(path, { method, headers, ...(body !== undefined && { body }) }, { caller });
      return { status: response.status, body: await response.text() };
    },
    lines: () => {
      throw new Error('the daemon reads no stream from itself');
    },
  });
