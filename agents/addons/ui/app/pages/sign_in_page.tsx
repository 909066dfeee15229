/**
 * Sign-in at an issuer or with a bearer token; a link of `balsa up` and client certificates need no
 * form.
 */
import { useState } from "preact/hooks";
import { Button, Form } from "../components/button.tsx";
import { describeProblem } from "../data/live_list.ts";
import { IssuerButtons } from "../components/issuer_buttons.tsx";
import type { Session } from "../data/session.ts";

export interface SignInProps {
  readonly session: Session;
  readonly reason: string | null;
  readonly onSignedIn: () => void;
}

export function SignInPage({ session, reason, onSignedIn }: SignInProps) {
  const [token, setToken] = useState("");
  const [own, setProblem] = useState<string | null>(null);
  const problem = own ?? reason;
  const signIn = async () => {
    session.use(token.trim());
    try {
      if (await session.userName() !== null) return onSignedIn();
      setProblem("The server does not accept this token.");
    } catch (error) {
      setProblem(describeProblem(error));
    }
    session.use(null);
  };
  return (
    <main class="sign-in">
      <h1>Balsa</h1>
      {problem && <p class="problem" role="alert">{problem}</p>}
      <IssuerButtons session={session} />
      <Form onSubmit={signIn}>
        <label>
          Token
          <input
            type="password"
            autofocus
            required
            autocomplete="off"
            value={token}
            onInput={(event) => setToken(event.currentTarget.value)}
          />
        </label>
        <Button>Sign in</Button>
      </Form>
      <p>
        <code>kubectl create token NAME</code> prints the token of a service account.{" "}
        <code>balsa up</code>{" "}
        prints a link that signs in the administrator. A browser with a client certificate of the
        cluster is signed in without a token.
      </p>
    </main>
  );
}
