/**
 * The entry point of the console (docs/guides/console.md), a page that uses the service only through `winnow/client`.
 */
import './parts/base.css';
import { render } from 'preact';
import { App } from './shell/app.js';
import { isSignOnWindow, SignOnWindow } from './shell/sign-on-window.js';

render(isSignOnWindow() ? <SignOnWindow /> : <App />, document.body);
