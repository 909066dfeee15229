/** The OpenID Connect issuers at which the user can sign in. */
import { useEffect, useState } from "preact/hooks";
import { type Issuer, signInAt } from "../data/issuer_sign_in.ts";
import { describeProblem } from "../data/live_list.ts";
import type { Session } from "../data/session.ts";

export interface IssuerButtonsProps {
  readonly session: Session;
  readonly onProblem: (text: string) => void;
}

export function IssuerButtons({ session, onProblem }: IssuerButtonsProps) {
  const [issuers, setIssuers] = useState<readonly Issuer[]>([]);
  useEffect(() => {
    session.json("/ui/sign-in").then(
      ({ issuers }) => setIssuers(issuers),
      (error) => onProblem(describeProblem(error)),
    );
  }, []);
  return (
    <>
      {issuers.map((one) =>
        "url" in one
          ? (
            <button key={one.issuer} type="button" class="main" onClick={() => signInAt(one)}>
              Sign in with {nameOf(one)}
            </button>
          )
          : (
            <p key={one.issuer} class="problem">
              Sign-in with {nameOf(one)} is not possible: {one.problem}
            </p>
          )
      )}
    </>
  );
}

const nameOf = ({ issuer }: Issuer) => issuer.replace(/^https:\/\/|\/$/g, "");
