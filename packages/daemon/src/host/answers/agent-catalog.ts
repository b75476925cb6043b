/** The agents of this machine, for forms. Only one that is found in their folders is run, whatever name a page sends. */
import { existsSync } from 'node:fs';
import { didYouMean } from '@systole/language/suggest';
import type { AgentCatalog } from '@systole/diagnostics/questions/agent-forms';
import { fail, ok, SystoleError } from '@systole/kernel';
import { type AgentDescription, type AgentPlaces, formatAgentName, locateAgent } from '@systole/ra';
import { agentsIn, describeLocated } from '@systole/ra/installed';

/** Half of the time that an answer may take. */
const describeMs = 5000;

export function agentCatalog(places: AgentPlaces): AgentCatalog {
  const known = new Map<string, AgentDescription>();
  const names = (): readonly string[] => agentsIn(places).map(formatAgentName);
  const describe: AgentCatalog['describe'] = (name) => {
    const agent = agentsIn(places).find((one) => formatAgentName(one) === name);
    const located = agent && locateAgent(agent, places, (paths) => paths.find((path) => existsSync(path)));
    if (agent === undefined || located === undefined)
      return fail(`there is no agent "${name}" on this node${didYouMean(name, names())}`);
    try {
      const description = known.get(name) ?? describeLocated(agent, located, places, describeMs);
      known.set(name, description);
      return ok(description);
    } catch (error) {
      if (error instanceof SystoleError) return fail(error.message);
      throw error;
    }
  };
  return { names, describe };
}
