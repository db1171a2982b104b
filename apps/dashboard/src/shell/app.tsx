import { Center } from '@mantine/core';
import type { ReactNode } from 'react';
import { useAuth } from '../api/queries.js';
import { hasCode } from '../api/request.js';
import { Loaded } from '../components/loaded.js';
import { Layout } from './layout.js';
import { SignIn } from './sign-in.js';

export function App(): ReactNode {
  const auth = useAuth();
  if (hasCode(auth.error, 'UNAUTHENTICATED')) return <SignIn refusal={auth.error.message} />;
  if (auth.data === undefined)
    return (
      <Center component="main" h="100vh">
        <Loaded query={auth}>{() => null}</Loaded>
      </Center>
    );
  if (auth.data.enabled && auth.data.identity === undefined) return <SignIn refusal={null} />;
  return <Layout auth={auth.data} />;
}
