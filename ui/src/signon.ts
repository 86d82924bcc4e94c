// The page's half of single sign-on. The code that comes back is of use only with a verifier that stays in this tab.
import { get } from './api/http'

const base64url = (bytes: Uint8Array) =>
  btoa(String.fromCharCode(...bytes))
    .replaceAll('+', '-')
    .replaceAll('/', '_')
    .replaceAll('=', '')
const random = () => base64url(crypto.getRandomValues(new Uint8Array(32)))
const key = 'dcos-sign-on'

export const hasSignOn = async () => 'sso' in (await get<object>('/acs/api/v1/auth/providers'))

// beginSignOn leaves the page for the provider's.
export async function beginSignOn() {
  const verifier = random()
  const hash = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(verifier))
  sessionStorage.setItem(key, `${verifier} ${location.hash}`)
  location.assign(`/acs/api/v1/auth/oidc/start?to=page&challenge=${base64url(new Uint8Array(hash))}`)
}

// finishSignOn returns the token to log in with, and the screen that the user wanted. A code from somebody
// else's link gets a verifier that cannot match.
export function finishSignOn(code: string): [token: string, screen: string] {
  const [verifier, screen] = (sessionStorage.getItem(key) ?? random()).split(' ')
  sessionStorage.removeItem(key)
  return [`${code}.${verifier!}`, screen?.startsWith('#/') ? screen : '#/']
}
