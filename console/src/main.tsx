import { render } from 'preact';
import { App, StatusApp } from './app.tsx';
// oxlint-disable-next-line import/no-unassigned-import -- Vite collects the styles from here
import './styles/all.css';

const root = document.getElementById('app')!;
render(root.dataset['mode'] === 'status' ? <StatusApp /> : <App />, root);
