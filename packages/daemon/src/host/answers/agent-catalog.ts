/**
 * The agents installed on this machine, for the console's forms. Only agents found in the agent directories are run,
 * whatever name a client sends.
 */
import { didYouMean } from '@systole/language/text/suggest';
import type { AgentCatalog } from '@systole/diagnostics/questions/agent-forms';
import { fail, ok, SystoleError } from '@systole/kernel';
import { firstExisting, readdirBounded } from '@systole/linux/system/bounded-files';
import { type AgentDescription, type AgentPlaces, formatAgentName, locateAgent } from '@systole/ra';
import { agentsIn, describeLocated, parameterValidator } from '@systole/ra/installed';

/** Timeout for reading an agent's metadata: half of the timeout for the whole query. */
const describeMs = 5000;

export function agentCatalog(places: AgentPlaces): AgentCatalog {
  const known = new Map<string, AgentDescription>();
  const names = (): readonly string[] => agentsIn(places, readdirBounded).map(formatAgentName);
  const describe: AgentCatalog['describe'] = (name) => {
    const agent = agentsIn(places, readdirBounded).find((one) => formatAgentName(one) === name);
    const located = agent && locateAgent(agent, places, firstExisting);
    if (agent === undefined || located === undefined)
      return fail(`agent "${name}" is not installed on this node${didYouMean(name, names())}`);
    try {
      const description = known.get(name) ?? describeLocated(agent, located, places, describeMs);
      known.set(name, description);
      return ok(description);
    } catch (error) {
      if (error instanceof SystoleError) return fail(error.message);
      throw error;
    }
  };
  return { names, describe, validator: () => parameterValidator(places, () => performance.now()) };
}
