/** What is known about the state that a resource keeps, from its agent alone. */
import { traitsOf } from '@systole/ra/traits';
import type { Configuration } from '../model/configuration.ts';
import type { AgentName, Primitive, Resource } from '../model/resources.ts';
import { templatesIn } from './primitives.ts';

const words = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/u));

const dataUnits =
  /^(?:postgresql|mariadb|mysqld?|redis|valkey|mongod|slapd|rabbitmq|nfs-server|nfs-kernel-server|nfs-ganesha)(?:-server|-[\d.]+)?(?:@.*|\.service)?$/u;

/** Any number of nodes can mount these without fencing. */
const networkFileSystems = words('nfs nfs4 cifs smb3 smbfs glusterfs ceph cephfs tmpfs none');

/** `data`: a second copy can corrupt it. `none`: a second copy is harmless. */
type State = 'data' | 'none' | 'unknown';

function stateOfAgent(agent: AgentName, fileSystem: string, isCloned: boolean): State {
  if (agent.class === 'stonith') return 'none';
  const { runsProgram, storage, state = 'unknown' } = traitsOf(agent);
  // Each instance of a cloned program has its own data, as a local cache does.
  if (agent.class !== 'ocf' || runsProgram) return isCloned ? 'none' : dataUnits.test(agent.type) ? 'data' : 'unknown';
  return storage === 'file-system' && networkFileSystems.has(fileSystem) ? 'none' : state;
}

/** Returns a function that gives the state of a primitive, which is `top` or lies within it. */
export function statesIn({ resources }: Configuration): (primitive: Primitive, top: Resource) => State {
  const templates = templatesIn(resources);
  return (primitive, top) => {
    const template = templates.get(primitive.template ?? '');
    const agent = primitive.agent ?? template?.agent;
    const pairs = [...primitive.parameters, ...(template?.parameters ?? [])].flatMap((set) => set.pairs);
    const fileSystem = pairs.find(({ name }) => name === 'fstype')?.value ?? '';
    return agent === undefined ? 'unknown' : stateOfAgent(agent, fileSystem, top.kind === 'clone');
  };
}
