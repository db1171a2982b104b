// Not in tools/site: VitePress writes temporary files beside this one, and a change in tools makes every build stale.
import { siteConfig } from '../tools/site/site-config.ts';

export default siteConfig(process.env);
