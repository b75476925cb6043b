/**
 * `node pollers.ts COUNT` runs clients that each request the daemon's status again as soon as they have received it. It prints a
 * line for each response.
 */
import { get } from 'node:http';
import process from 'node:process';

function poll(): void {
  get({ socketPath: '/run/systole/systole.sock', path: '/v1/status' }, (response) => {
    if (response.statusCode !== 200) throw new Error(`the status request returned ${response.statusCode}`);
    response.resume().on('end', () => {
      console.log();
      poll();
    });
  });
}

for (let client = 0; client < Number(process.argv[2]); client++) poll();
