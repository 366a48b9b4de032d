// The console page. All that it knows stands behind the # of its address: which console,
// the token that opens it once, the name of the VM, when the console must end.
//
// The token goes to the server as a subprotocol of the WebSocket. With it goes the hash of
// a fresh one, made here: with that the page comes back after a cut or a reload.
import { openScreen } from "./screen.js";
import { openLine } from "./line.js";

const at = (id) => document.getElementById(id);
const asked = new URLSearchParams(location.hash.slice(1));
const type = location.pathname.split("/").pop();
const ends = Date.parse(asked.get("ends") ?? "");
const name = asked.get("vm") || "VM";
let shown; // what is in the view: type, keys, close

// The address of another console differs behind the # alone, for which no browser loads anew.
addEventListener("hashchange", () => location.reload());

const base64url = (bytes) => btoa(String.fromCharCode(...new Uint8Array(bytes))).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");

// freshToken is none where the page did not come over HTTPS: browsers do not hash there.
async function freshToken() {
	if (!crypto.subtle) return {};
	const token = base64url(crypto.getRandomValues(new Uint8Array(32)));
	return { token, hash: base64url(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(token))) };
}

function state(word, text) {
	document.body.dataset.state = word;
	at("state").textContent = text ?? word;
}

async function connect() {
	const token = asked.get("token");
	if (!token) return over("", "This page has no token, or it was used.");
	state("connecting");
	at("end").hidden = true;
	at("view").replaceChildren();
	const next = await freshToken();
	const protocols = ["binary", "hcp.token." + token];
	if (next.hash) protocols.push("hcp.next." + next.hash);
	const address = new URL("../v1/consoles/" + encodeURIComponent(asked.get("id")), location.href.split("#")[0]);
	address.protocol = address.protocol.replace("http", "ws");
	const socket = new WebSocket(address, protocols);
	socket.binaryType = "arraybuffer";
	let isOpen = false;
	socket.addEventListener("open", () => {
		isOpen = true;
		if (next.token) asked.set("token", next.token);
		else asked.delete("token");
		history.replaceState(null, "", "#" + asked);
	});
	socket.addEventListener("close", (event) => {
		shown?.close();
		shown = undefined;
		if (!isOpen) return over("", "Could not connect. The token was already used or has expired (it is valid for one minute), or the server is unreachable.");
		const [, text] = event.reason.split(/: (.*)/s);
		if (event.code === 1006) return over(asked.get("token"), "The connection was lost.");
		over(event.code === 4001 ? asked.get("token") : "", text ?? "You have disconnected.");
	});
	const connected = () => {
		state("connected");
		shown.focus();
	};
	shown = (type === "serial" ? openLine : openScreen)(at("view"), socket, { connected, copied: (text) => { at("words").value = text; } });
	at("keys").hidden = !shown.keys;
	at("keys").querySelector("menu").replaceChildren(...Object.keys(shown.keys ?? {}).map((label) => {
		const button = document.createElement("button");
		button.textContent = label;
		button.onclick = () => {
			at("keys").open = false;
			shown?.keys[label]();
			shown?.focus();
		};
		return button;
	}));
}

// over says why the console has ended and how to get one again.
function over(token, why) {
	state("ended");
	at("why").textContent = why;
	at("again").hidden = !token;
	const command = document.createElement("code");
	command.textContent = `hcpctl vm console ${name}${type === "serial" ? " --type serial" : ""} --web`;
	at("how").replaceChildren(token ? "You can reconnect without a new token for one minute. After that, run: " : "To open a new session, run: ", command);
	at("end").hidden = false;
}

function countDown() {
	const minutes = Math.max(0, Math.ceil((ends - Date.now()) / 60000));
	if (Number.isNaN(minutes)) return;
	at("left").textContent = minutes >= 60 ? `${Math.floor(minutes / 60)} h ${minutes % 60} min left` : `${minutes} min left`;
	at("left").classList.toggle("soon", minutes < 10);
}

document.title = `${name} - console`;
at("name").textContent = name;
at("type").textContent = type === "serial" ? "serial console" : "graphical console";
at("again").onclick = connect;
at("leave").onclick = () => shown?.leave();
at("full").onclick = () => (document.fullscreenElement ? document.exitFullscreen() : document.documentElement.requestFullscreen());
at("text").onclick = () => at("clipboard").showModal();
at("clipboard").onclose = () => {
	if (at("clipboard").returnValue === "type") shown?.type(at("words").value);
	shown?.focus();
};
addEventListener("click", (event) => { if (!at("keys").contains(event.target)) at("keys").open = false; });
countDown();
setInterval(countDown, 10000);
connect();
