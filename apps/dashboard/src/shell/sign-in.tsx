import type { LoginOptions } from '@latchkey/contracts';
import { Button, Center, Divider, Paper, Stack, Text, TextInput, Title } from '@mantine/core';
import { focusManager, useQuery } from '@tanstack/react-query';
import { useState, type ReactNode, type SyntheticEvent } from 'react';
import { request, storeToken } from '../api/request.js';
import { allowReload } from '../namespace/drafts.js';
import { Brand } from './brand.js';
import { beginSignIn } from './issuer-sign-in.js';

/** Reloads, so that nothing that the previous token read stays in memory. */
export function switchToken(token: string | null): void {
  // Stops the polls, which would go out without a token until the new page arrives.
  focusManager.setFocused(false);
  storeToken(token);
  allowReload();
  location.reload();
}

export function SignIn({ refusal }: { readonly refusal: string | null }): ReactNode {
  const [token, setToken] = useState('');
  const [problem, setProblem] = useState(refusal);
  const options = useQuery({
    queryKey: ['login'],
    queryFn: () => request<LoginOptions>('auth/login'),
    refetchInterval: false,
  });
  // Until the node has answered, it is unknown what "Sign in" must do.
  if (!options.isFetched) return null;
  const hasIssuer = options.data?.dashboard === true;
  const submit = (event: SyntheticEvent): void => {
    event.preventDefault();
    if (/^[!-~]{1,256}$/.test(token.trim())) switchToken(token.trim());
    else setProblem('A token has at most 256 ASCII characters and no spaces.');
  };
  return (
    <Center component="main" h="100vh" p="md">
      <Paper component="form" onSubmit={submit} withBorder p="xl" w={400}>
        <Stack>
          <Brand />
          <Title order={1} size="h3">
            Sign in
          </Title>
          {hasIssuer && (
            <>
              <Button onClick={() => void beginSignIn().catch(({ message }: Error) => setProblem(message))}>
                Sign in
              </Button>
              {problem !== null && (
                <Text role="alert" className="wrap">
                  {problem}
                </Text>
              )}
              <Divider label="or" />
            </>
          )}
          <Text c="dimmed">
            {hasIssuer ? 'Enter a token.' : 'This cluster requires a token.'} It is kept in this browser tab until you
            sign out or close it.
          </Text>
          <TextInput
            label="Token"
            type="password"
            autoComplete="off"
            autoFocus
            value={token}
            error={hasIssuer ? null : problem}
            onChange={(event) => setToken(event.target.value)}
          />
          <Button type="submit" variant={hasIssuer ? 'default' : 'filled'}>
            {hasIssuer ? 'Use token' : 'Sign in'}
          </Button>
        </Stack>
      </Paper>
    </Center>
  );
}
