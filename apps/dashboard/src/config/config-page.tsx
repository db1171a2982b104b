import type { ReactNode } from 'react';
import { Notice } from '../components/tones.js';
import { NamespaceView } from '../namespace/namespace-view.js';
import { useRoute } from '../shell/route.js';
import { Overview } from './overview.js';
import { SavedProvider } from './saved.js';
import { keyOf, namespaceOf, namespaceProblem } from './settings-api.js';

/** The route's name is empty, a namespace, or the path of a setting. */
export function ConfigPage(): ReactNode {
  const { name } = useRoute();
  const [namespace, key] = name.includes('/') ? [namespaceOf(name), keyOf(name)] : [name, null];
  const problem = namespaceProblem(namespace);
  if (problem !== null) return <Notice tone="bad" title={problem} />;
  return (
    <SavedProvider key={namespace}>
      {namespace === '' ? <Overview /> : <NamespaceView namespace={namespace} openKey={key} />}
    </SavedProvider>
  );
}
