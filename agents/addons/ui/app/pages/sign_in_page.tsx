/**
 * Sign-in at an issuer or with a bearer token; a link of `balsa up` and client certificates need no
 * form.
 */
import { useState } from "preact/hooks";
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
    if (await session.userName().catch(() => null) !== null) return onSignedIn();
    session.use(null);
    setProblem("The server does not accept this token.");
  };
  return (
    <main class="sign-in">
      <h1>Balsa</h1>
      {problem && <p class="problem" role="alert">{problem}</p>}
      <IssuerButtons session={session} />
      <form
        onSubmit={(event) => {
          event.preventDefault();
          void signIn();
        }}
      >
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
        <button type="submit" class="main">Sign in</button>
      </form>
      <p>
        <code>kubectl create token NAME</code> prints the token of a service account.{" "}
        <code>balsa up</code>{" "}
        prints a link that signs in the administrator. A browser with a client certificate of the
        cluster is signed in without a token.
      </p>
    </main>
  );
}
