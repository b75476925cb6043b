/** The agent metadata of a unit. */
import { unitTimeoutMs } from '@systole/kernel';

const escaped = (text: string): string => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

const timeout = `${unitTimeoutMs / 1000}s`;

export const metadata = (name: string, description: string): string => `<?xml version="1.0"?>
<resource-agent name="${name.replace(/\.service$/u, '')}" version="0.1">
<version>1.1</version>
<longdesc lang="en">${escaped(description)}</longdesc>
<shortdesc lang="en">systemd unit file for ${name.replace(/\.\w+$/u, '')}</shortdesc>
<parameters/>
<actions>
<action name="start" timeout="${timeout}"/>
<action name="stop" timeout="${timeout}"/>
<action name="status" timeout="${timeout}"/>
<action name="monitor" timeout="${timeout}" interval="60s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>
`;
