/**
 * The entry point of the agents that are written in TypeScript.
 *
 *   main.ts                   the resident process, which the daemon starts
 *   main.ts NAME [ARGUMENT…]  performs one action
 */
import { agentNamed, isResidentName } from './agents.ts';
import { serve } from './serve.ts';

const [name, ...args] = process.argv.slice(2);

// A check such as `pgrep node` must not find this process.
process.title = name === undefined ? 'systole-agents' : 'systole-action';

if (name === undefined) serve(agentNamed);
else if (isResidentName(name)) await (await import('./command-line.ts')).runOnce(agentNamed(name), args);
else throw new Error(`there is no resident agent named ${name}`);
