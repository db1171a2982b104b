import { Center, Loader } from '@mantine/core';
import type { ReactNode } from 'react';
import { useAuth } from '../api/queries.js';
import { hasCode } from '../api/request.js';
import { Layout } from './layout.js';
import { SignIn } from './sign-in.js';

export function App({ signInProblem }: { readonly signInProblem: string | null }): ReactNode {
  const auth = useAuth();
  if (hasCode(auth.error, 'UNAUTHENTICATED')) return <SignIn refusal={signInProblem ?? auth.error.message} />;
  // A node that restarted without a quorum cannot describe the caller, but still reports on its cluster.
  if (!auth.isFetched)
    return (
      <Center component="main" h="100vh">
        <Loader role="status" aria-label="Loading" />
      </Center>
    );
  if (auth.data?.enabled === true && auth.data.identity === undefined) return <SignIn refusal={signInProblem} />;
  return <Layout auth={auth.data} />;
}
