import { createTheme, MantineProvider } from '@mantine/core';
import { QueryClientProvider } from '@tanstack/react-query';
import { createRoot } from 'react-dom/client';
import { queryClient } from './api/queries.js';
import { ignoreDoubleClicksOnButtons } from './api/use-action.js';
import { App } from './shell/app.js';
import { finishSignIn } from './shell/issuer-sign-in.js';

// Scroll locking and generated variables add style elements, which the content security policy forbids.
const dialog = { defaultProps: { lockScroll: false, closeButtonProps: { 'aria-label': 'Close' } } };
const theme = createTheme({
  respectReducedMotion: true,
  components: { Modal: dialog, Drawer: dialog, Text: { defaultProps: { size: 'sm' } } },
});

ignoreDoubleClicksOnButtons();
const signInProblem = await finishSignIn();
createRoot(document.getElementById('root') ?? document.body).render(
  <MantineProvider theme={theme} defaultColorScheme="auto" withCssVariables={false} withGlobalClasses={false}>
    <QueryClientProvider client={queryClient}>
      <App signInProblem={signInProblem} />
    </QueryClientProvider>
  </MantineProvider>,
);
